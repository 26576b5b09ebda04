package dataconn

import (
	"net"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// writeLog is a connection that records its writes.
type writeLog struct {
	net.Conn
	writes int
	bytes  []byte
}

func (w *writeLog) Write(b []byte) (int, error) {
	w.writes++
	w.bytes = append(w.bytes, b...)
	return len(b), nil
}

func loggedConn() (*Conn, *writeLog) {
	log := new(writeLog)
	return newConn(log, Bounds{Longest: 2 * maxCorked}), log
}

func TestCorkedMessageSharesTheNextWrite(t *testing.T) {
	var cork Cork
	conn, log := loggedConn()
	cork.Insert()
	cork.Post(poster{conn}, []byte("replica"))
	if err := conn.Send([]byte("check")); err != nil {
		t.Fatal(err)
	}
	cork.Remove()
	want := appendMessage(appendMessage(nil, []byte("replica")), []byte("check"))
	if log.writes != 1 || !slices.Equal(log.bytes, want) {
		t.Errorf("%d writes of %q, want one write of %q", log.writes, log.bytes, want)
	}
}

// Messages are written once and in order. None is left behind by Remove, or while the Cork is out.
func TestLawCorkLosesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var cork Cork
		var conns [6]*Conn
		var logs [len(conns)]*writeLog
		var posted [len(conns)][]byte
		for i := range conns {
			conns[i], logs[i] = loggedConn()
		}
		holders := 0
		for step := range 40 {
			removed := false
			switch action := rapid.IntRange(0, 4).Draw(t, "action"); {
			case action == 0:
				cork.Insert()
				holders++
			case action == 1 && holders > 0:
				cork.Remove()
				holders--
				removed = true
			default:
				i := rapid.IntRange(0, len(conns)-1).Draw(t, "connection")
				size := rapid.SampledFrom([]int{1, 20, maxCorked + 1}).Draw(t, "size")
				message := slices.Repeat([]byte{byte(step)}, size)
				cork.Post(poster{conns[i]}, message)
				posted[i] = appendMessage(posted[i], message)
			}
			if holders > 0 && !removed {
				continue
			}
			for i, log := range logs {
				if !slices.Equal(log.bytes, posted[i]) {
					t.Fatalf("connection %d has %d of %d bytes, or other bytes", i, len(log.bytes), len(posted[i]))
				}
			}
		}
	})
}
