"""Holds the most that a request can cost, and settles the true cost: python reserve.py HOST:PORT KEY"""
import sys
from pathlib import Path

import grpc

sys.path.append(str(Path(__file__).resolve().parents[3] / "api"))  # where the .proto file is looked for
messages, services = grpc.protos_and_services("ringlimit/v1/ratelimiter.proto")

address, key = sys.argv[1:]
with grpc.insecure_channel(address) as channel:
    limiter, holds = services.RateLimiterStub(channel), services.HoldsStub(channel)
    verdict = holds.Reserve(messages.ReserveRequest(key=key, route="POST /v1/charges", cost=2), timeout=1)
    if not verdict.allowed:
        sys.exit(f"denied by {verdict.rule}")
    cost = 0
    try:
        cost = 1  # the work, which tells what it has cost; beyond 60 s it needs a ttl, or Renew
    finally:
        if verdict.hold:  # after an error this may be sent again, to any node
            holds.Settle(messages.SettleRequest(hold=verdict.hold, cost=cost), timeout=1)
    left = limiter.Check(messages.CheckRequest(key=key, route="POST /v1/charges", peek=True), timeout=1).remaining

print(f"held {verdict.held}, settled {cost}, {left} left")
