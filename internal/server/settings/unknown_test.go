package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestUnknownVariablesGetTheNearestName(t *testing.T) {
	for name, meant := range map[string]string{
		"TOKENFILE": "TOKEN_FILE", "TOKEN": "TOKEN_FILE", "SECRETFILE": "SECRET_FILE", "RULES_FILE": "RULES", "data_dir": "DATA_DIR",
		"JION": "JOIN", "HTTP_PORT": "HTTP", "IDENTITY_TRUSTED_PROXIES": "TRUSTED_PROXIES", "CONFIG_FILE": "CONFIG",
		"PEERS": "JOIN",
	} {
		got := fmt.Sprint(UnknownVariables([]string{"RINGLIMIT_" + name + "=7700"}))
		want := fmt.Sprintf("[RINGLIMIT_%s: unknown variable; the nearest name is RINGLIMIT_%s]", name, meant)
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestVariablesThatAreNoMistake(t *testing.T) {
	environ := strings.Fields(`PATH=/bin RINGLIMIT_ENV_TZ=UTC RINGLIMIT_EMPTY= RINGLIMIT_DATA_DIR=/data RINGLIMIT_CONFIG=a.yaml RINGLIMIT_BIN=/bin/ringlimit
		RINGLIMIT_SERVICE=limits RINGLIMIT_SERVICE_HOST=10.0.0.1 RINGLIMIT_SERVICE_PORT=7700 RINGLIMIT_SERVICE_PORT_GRPC=7701
		RINGLIMIT_PORT=tcp://10.0.0.1:7700 RINGLIMIT_PORT_7700_TCP=tcp://10.0.0.1:7700 RINGLIMIT_PORT_7700_TCP_PROTO=tcp
		RINGLIMIT_JOIN_SERVICE_HOST=10.0.0.2 RINGLIMIT_JOIN_PORT=udp://10.0.0.2:7703 RINGLIMIT_JOIN_PORT_7703_UDP_ADDR=10.0.0.2`)
	for _, err := range UnknownVariables(environ) {
		t.Error(err)
	}
}
