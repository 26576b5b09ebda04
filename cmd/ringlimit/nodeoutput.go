package main

import (
	"io"
	"log"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"google.golang.org/grpc/grpclog"

	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// queueOutput keeps the readers of stdout and stderr from stalling or killing a node. It is only for commands that run
// nodes. Other commands must wait for their reader, and end when it does, as in "ringlimit usage --all | head".
func (c *command) queueOutput() {
	stderr := logqueue.NewWriter(c.stderr)
	stdout := logqueue.NewWriter(afterLog{c.out.w, stderr})
	c.stderr = stderr
	c.out.w = stdout
	c.queues = []*logqueue.Writer{stderr, stdout}
	if c.ownsProcess {
		signal.Ignore(syscall.SIGPIPE)
		log.SetOutput(stderr)
		grpclog.SetLoggerV2(grpcLogger(c.env, stderr))
	}
}

// flushOutput gives the last lines a moment to be written.
func (c *command) flushOutput() {
	for _, queue := range c.queues {
		queue.Flush()
	}
}

// afterLog writes after the earlier lines of the log, so that a terminal shows both outputs in order.
type afterLog struct {
	to  io.Writer
	log *logqueue.Writer
}

func (w afterLog) Write(p []byte) (int, error) {
	w.log.Flush()
	return w.to.Write(p)
}

// grpcLogger is like gRPC's default logger, but writes to w.
func grpcLogger(env settings.Env, w io.Writer) grpclog.LoggerV2 {
	infoLog, warningLog, errorLog := io.Discard, io.Discard, io.Discard
	severity, _ := env("GRPC_GO_LOG_SEVERITY_LEVEL")
	switch strings.ToLower(severity) { // each log also gets the more severe lines
	case "info":
		infoLog = w
	case "warning":
		warningLog = w
	case "error", "":
		errorLog = w
	}
	text, _ := env("GRPC_GO_LOG_VERBOSITY_LEVEL")
	verbosity, _ := strconv.Atoi(text)
	return grpclog.NewLoggerV2WithVerbosity(infoLog, warningLog, errorLog, verbosity)
}
