"""A Django site with the default SQLite settings, file storage, users and sessions."""

import json

from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application

settings.configure(
    SECRET_KEY="only for this test",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    MEDIA_ROOT="data/media",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "data/site.sqlite3"}},
    INSTALLED_APPS=[f"django.contrib.{name}" for name in ("auth", "contenttypes", "sessions")],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    LOGGING={
        "version": 1,
        "disable_existing_loggers": False,
        "handlers": {"console": {"class": "logging.StreamHandler"}},
        "root": {"handlers": ["console"]},
    },
)
application = get_wsgi_application()

# Models can be imported only after the setup.
from django.contrib import auth
from django.contrib.auth.models import Group, User
from django.core.files.storage import default_storage
from django.db import connection
from django.http import FileResponse, JsonResponse
from django.urls import path


def row(request, name):
    if request.method == "POST":
        Group.objects.create(name=name)
    return JsonResponse({"name": Group.objects.get(name=name).name})


def upload(request, name):
    if request.method == "POST":
        return JsonResponse({"name": default_storage.save(name, request.FILES["file"])})
    return FileResponse(default_storage.open(name))


def session(request):
    if request.method == "POST":
        auth.login(request, User.objects.create_user(json.load(request)["name"]))
    return JsonResponse({"name": request.user.username})


def setting(request):
    owner, _ = User.objects.get_or_create(username="owner")
    if request.method == "POST":
        owner.first_name = json.load(request)["name"]
        owner.save()
    return JsonResponse({"name": owner.first_name})


urlpatterns = [
    path("rows/<name>", row),
    path("uploads/<name>", upload),
    path("session", session),
    path("setting", setting),
]

# With --preload, this runs once, before Gunicorn forks its workers.
call_command("migrate", verbosity=0)
connection.close()
