# Stops the nodes that start.sh started, and waits until they have saved their counters and exited.
# SIGINT skips the delay that SIGTERM allows for load balancers.
nodes=$(cat node0.pid node1.pid node2.pid)
kill -INT $nodes
for pid in $nodes; do
  while ps -o stat= -p "$pid" | grep -qv Z; do sleep 0.1; done
done
