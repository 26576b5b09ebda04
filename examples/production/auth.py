"""A sample authentication service for docs/production.md. It needs PyJWT.

    auth.py serve            answers nginx's auth_request on 127.0.0.1:9000
    auth.py sign USER PLAN   prints a JWT that is valid for an hour

Both commands read the signing key from the file jwt.key. In production, use your own
service, and also verify the issuer and the audience.
"""

import sys
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import quote

import jwt

ALGORITHM = "HS256"
KEY = Path("jwt.key").read_text().strip()


class Authenticator(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        try:
            claims = jwt.decode(token, KEY, algorithms=[ALGORITHM], options={"require": ["exp", "sub", "plan"]})
        except jwt.InvalidTokenError:
            self.send_response(HTTPStatus.UNAUTHORIZED)
            self.send_header("WWW-Authenticate", "Bearer")
        else:
            # A claim may contain characters that a header cannot, such as a line break.
            self.send_response(HTTPStatus.OK)
            self.send_header("X-Auth-User", quote(claims["sub"], safe="@|"))
            self.send_header("X-Plan", quote(claims["plan"]))
        self.end_headers()


def main() -> None:
    match sys.argv[1:]:
        case ["serve"]:
            ThreadingHTTPServer(("127.0.0.1", 9000), Authenticator).serve_forever()
        case ["sign", user, plan]:
            claims = {"sub": user, "plan": plan, "exp": int(time.time()) + 3600}
            print(jwt.encode(claims, KEY, algorithm=ALGORITHM))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
