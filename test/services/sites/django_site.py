"""A Django site that knows nothing of quorlite: django_site.py FILE.

Each line of the standard input is a command as a JSON array. The answer is a line of JSON.
Users and logins go through the pages of the admin site.
"""
import json
import sys

import django
from django.conf import settings

settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["testserver"],
    ROOT_URLCONF=__name__,
    STATIC_URL="/static/",
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.sqlite3",
            "NAME": sys.argv[1],
            "OPTIONS": {"transaction_mode": "IMMEDIATE", "timeout": 30},
        }
    },
    INSTALLED_APPS=[
        *(f"django.contrib.{app}" for app in ["admin", "auth", "contenttypes", "sessions", "messages"]),
        "blog",
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}],
)
django.setup()

from django.contrib import admin
from django.contrib.auth.models import Group, User
from django.core.management import call_command
from django.db import DatabaseError, connection
from django.db.migrations.loader import MigrationLoader
from django.test import Client
from django.urls import path

urlpatterns = [path("admin/", admin.site.urls)]
operator = Client()


def post(url, **fields):
    if not operator.cookies:
        operator.force_login(User.objects.get(username="root"))
    response = operator.post(url, fields)
    assert response.status_code == 302 and "login" not in response.url, response


def model(name):
    """Returns a model as the code has it that belongs to this file's last migration."""
    loader = MigrationLoader(connection)
    last = max(key for key in loader.applied_migrations if key[0] == "blog")
    return loader.project_state(last).apps.get_model("blog", name)


def migrate(step):
    if step == 1:
        for app in ["admin", "auth", "sessions"]:
            call_command("migrate", app, verbosity=0)
        User.objects.create_superuser("root")
    call_command("migrate", "blog", f"{step:04}", verbosity=0)


def add_user(name):
    post("/admin/auth/user/add/", username=name, password1="first", password2="first")
    user = User.objects.get(username=name)
    user.is_staff = True
    user.save()
    user.groups.add(Group.objects.create(name=name))


def set_password(name, password):
    user = User.objects.get(username=name)
    post(f"/admin/auth/user/{user.id}/password/", password1=password, password2=password)


def delete_user(name):
    post(f"/admin/auth/user/{User.objects.get(username=name).id}/delete/", post="yes")


def log_in(name, password):
    return Client().post("/admin/login/", {"username": name, "password": password}).status_code == 302


def add_post(title, body):
    model("Post").objects.create(title=title, body=body)


def edit_post(title, body):
    row = model("Post").objects.get(title=title)
    row.body = body
    row.save()


def add_note(text):
    model("Note").objects.create(text=text)


for line in sys.stdin:
    command, *arguments = json.loads(line)
    try:
        answer = {"value": globals()[command](*arguments)}
    except (DatabaseError, LookupError) as error:
        answer = {"error": str(error)}
    print(json.dumps(answer), flush=True)
