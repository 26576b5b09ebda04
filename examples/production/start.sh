# Starts the three nodes of docs/production.md on this machine, and waits until they are ready.
for i in 0 1 2; do
  ./ringlimit serve --config ringlimit.yaml --name node$i --data-dir data$i \
    --http 127.0.0.1:77${i}0 --grpc 127.0.0.1:77${i}1 --peer 127.0.0.1:77${i}2 \
    --gossip 127.0.0.1:77${i}3 --admin 127.0.0.1:77${i}4 >> node$i.log 2>&1 &
  echo $! > node$i.pid
done

for i in 0 1 2; do
  attempts=0
  until curl -sf -o /dev/null http://127.0.0.1:77${i}0/readyz; do
    attempts=$((attempts + 1))
    if [ $attempts -gt 300 ]; then
      echo "node$i is not ready; see node$i.log" >&2
      exit 1
    fi
    sleep 0.1
  done
done
