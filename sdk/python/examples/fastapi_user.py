"""FastAPI with a limit for each IP address, and a dependency that applies the cluster's rules to each user.

RINGLIMIT_ADDRESSES=127.0.0.1:7700 uvicorn fastapi_user:app
"""

import asyncio
import math
import os
from typing import Annotated
from urllib.parse import quote

from fastapi import Depends, FastAPI, HTTPException, Request
from fastapi.middleware.cors import CORSMiddleware
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer

from ringlimit import AsyncClient, Identity, Limit
from ringlimit.asgi import RateLimitMiddleware, refund_outer_limits

USERS = {"token-of-alice": "alice", "token-of-bob": "bob"}
# Valid requests count too, so set this limit above what your busiest address sends.
PER_ADDRESS = Limit(name="addresses", algorithm="sliding_window", limit=6000, window="1m")

deadline = os.environ.get("RINGLIMIT_TIMEOUT", "1")
client = AsyncClient(os.environ["RINGLIMIT_ADDRESSES"], namespace="shop", deadline=deadline)

app = FastAPI()
# This limit applies before authentication, so that bad tokens cannot flood it.
# The rate limit headers of a response describe this limit, not the user's.
app.add_middleware(
    RateLimitMiddleware,
    client=client,
    identity=Identity(key=["ip"]),
    fields=lambda scope: {"limit": PER_ADDRESS},
    skip=lambda scope: scope["path"] == "/healthz",  # health probes stay outside the limits
)
# Add CORS last, so that denials get its headers too.
app.add_middleware(
    CORSMiddleware,
    allow_origins=["https://app.example.com"],
    allow_headers=["Authorization"],
    expose_headers=["Retry-After"],
)


async def current_user(bearer: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())]) -> str:
    """Replace this function with your own authentication."""
    if bearer.credentials not in USERS:
        raise HTTPException(401)
    return USERS[bearer.credentials]


async def rate_limit(request: Request, user: Annotated[str, Depends(current_user)]) -> None:
    key = f"user:{user}"
    decision = await client.check(key, route=f"{request.method} {quote(request.scope['path'])}")
    if decision.allowed:
        await asyncio.sleep(decision.delay)
        return
    await refund_outer_limits(request.scope, key)  # also keeps the middleware's headers out of this denial
    if decision.error or decision.reason == "unavailable":
        raise HTTPException(503)
    headers = {"Retry-After": str(math.ceil(decision.retry_after))} if decision.retry_after else None
    raise HTTPException(429, headers=headers)


@app.get("/orders", dependencies=[Depends(rate_limit)])
async def orders() -> list[str]:
    return []
