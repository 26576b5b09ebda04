package play

import (
	"context"

	"github.com/ringlimit/ringlimit/chaos/serverless"
)

// startInstances starts the scenario's instances, if it has any. They get the load instead of the nodes.
func (st *stage) startInstances(ctx context.Context) error {
	if st.Instances == 0 {
		return nil
	}
	fleet, err := serverless.Start(ctx, st.cluster, st.serviceProgram(), st.Instances)
	st.fleet.Store(fleet)
	return err
}
