"""A FastAPI dependency that applies the cluster's rules to the authenticated user.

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

from ringlimit import AsyncClient
from ringlimit.asgi import refund_outer_limits

USERS = {"token-of-alice": "alice", "token-of-bob": "bob"}

client = AsyncClient(os.environ["RINGLIMIT_ADDRESSES"], deadline=float(os.environ.get("RINGLIMIT_TIMEOUT", "1")))

app = FastAPI()
# If you also use RateLimitMiddleware, add it before this line, so that its denials get CORS headers too.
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
    await refund_outer_limits(request.scope, key)  # does nothing unless you also use RateLimitMiddleware
    if decision.error or decision.reason == "unavailable":
        raise HTTPException(503)
    headers = {"Retry-After": str(math.ceil(decision.retry_after))} if decision.retry_after else None
    raise HTTPException(429, headers=headers)


@app.get("/orders", dependencies=[Depends(rate_limit)])
async def orders() -> list[str]:
    return []
