package envoy

import (
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// The lines marked TLS let Envoy reach a replica with TLS. A replica without TLS reports the mistake.
func TestTLS(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ca, cert, key := testca.New().Files(t, s.dir, "ringlimit.internal")
	s.env = []string{"GRPC_SERVER_USE_TLS=true", "GRPC_SERVER_TLS_CERT=" + cert, "GRPC_SERVER_TLS_KEY=" + key, "RINGLIMIT_JOIN=" + s.network + "2"}
	s.startEnvoy("envoy.yaml", "# TLS: ", "", "/etc/envoy/ringlimit-ca.crt", ca)
	s.startReplica(2)
	s.await("1:10000/login", refused)

	plain := s.network + "3"
	args := append(launch.ServiceEnv(".", plain), "RINGLIMIT_ADMIN="+plain+":7704", s.program)
	_, err := s.group.Start(s.dir+"/plain.log", "env", args...)
	s.must(err)
	s.await("3:7704/v1/status", "tls on a port without tls")
}
