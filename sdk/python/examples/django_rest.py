"""Django REST framework with a limit for each user, and a limit for each IP address before authentication.

    RINGLIMIT_ADDRESSES=127.0.0.1:7700 gunicorn --workers 3 --bind unix:app.sock django_rest:application

In a project, the arguments of settings.configure go into settings.py, and the middleware goes into wsgi.py.
The throttle's 429 has CORS headers, because the view raises it. django_site.py adds them to the middleware's 429 too.
"""

import os
from typing import Any

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.urls import path

from ringlimit import Client, Identity, Limit
from ringlimit.wsgi import RateLimitMiddleware

settings.configure(
    RINGLIMIT={
        "addresses": os.environ["RINGLIMIT_ADDRESSES"],
        "namespace": "shop",
        "deadline": os.environ.get("RINGLIMIT_TIMEOUT", "1"),
    },
    REST_FRAMEWORK={
        "DEFAULT_THROTTLE_CLASSES": ["ringlimit.rest_framework.UserRateThrottle"],
        "DEFAULT_THROTTLE_RATES": {"user": "20/hour"},
        # A Unix socket has no client address, so the proxy must send X-Forwarded-For. Without this setting, the
        # framework trusts the whole header, and an anonymous client can choose its own key.
        "NUM_PROXIES": 1,
    },
    MIDDLEWARE=["corsheaders.middleware.CorsMiddleware"],
    CORS_ALLOWED_ORIGINS=["https://app.example.com"],
    CORS_EXPOSE_HEADERS=["Retry-After"],
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    ALLOWED_HOSTS=["localhost"],
    ROOT_URLCONF=__name__,
)

# No throttle sees a request that fails authentication. This limit counts all requests, so set it above what your
# busiest address sends. The rate limit headers of a response describe this limit, not the user's.
PER_ADDRESS = Limit(name="addresses", algorithm="sliding_window", limit=6000, window="1m")
application = RateLimitMiddleware(
    get_wsgi_application(),
    Client(**settings.RINGLIMIT),
    identity=Identity(key=["ip"], trusted_proxies=["unix"]),
    fields=lambda environ: {"limit": PER_ADDRESS},
    skip=lambda environ: environ.get("PATH_INFO") == "/healthz",  # health probes stay outside the limits
)

# The framework reads the settings when it is imported.
from rest_framework.response import Response  # noqa: E402
from rest_framework.views import APIView  # noqa: E402


class Hello(APIView):
    def get(self, request: Any) -> Any:
        return Response({"worker": os.getpid()})


urlpatterns = [path("", Hello.as_view())]
