package platform

import "testing"

func TestBatchSize(t *testing.T) {
	for _, tt := range []struct{ replicas, surge, want int }{{10, 25, 3}, {4, 25, 1}, {2, 25, 1}, {2, 100, 2}, {0, 25, 1}} {
		if got := batchSize(tt.replicas, tt.surge); got != tt.want {
			t.Errorf("%d%% of %d replicas are %d pods, want %d", tt.surge, tt.replicas, got, tt.want)
		}
	}
}

func TestListedInDNS(t *testing.T) {
	for _, tt := range []struct {
		name           string
		state          state
		ready          bool
		inAll, inReady bool
	}{
		{"starting", running, false, true, false},
		{"ready", running, true, true, true},
		{"stopping", stopping, true, true, false},
		{"removed", removed, false, false, false},
		{"vanished", vanished, false, true, true},
	} {
		inAll, inReady := tt.state.listed(false, tt.ready), tt.state.listed(true, tt.ready)
		if inAll != tt.inAll || inReady != tt.inReady {
			t.Errorf("%s: listed among all pods: %v, among ready pods: %v", tt.name, inAll, inReady)
		}
	}
}
