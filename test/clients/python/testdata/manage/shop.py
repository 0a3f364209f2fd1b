"""The project's settings. MORE has further ones, as JSON."""

import json
import os
from urllib.parse import unquote, urlsplit

url = urlsplit(os.environ["DATABASE_URL"])
if url.scheme == "mysql":
    import pymysql

    pymysql.install_as_MySQLdb()

database = {
    "ENGINE": "django.db.backends." + ("mysql" if url.scheme == "mysql" else "postgresql"),
    "NAME": url.path[1:],
    "HOST": url.hostname,
    "PORT": url.port,
    "USER": url.username,
    "PASSWORD": unquote(url.password or ""),
}
if url.scheme == "sqlite":
    database = {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": url.path,
        "OPTIONS": {"transaction_mode": "IMMEDIATE"},
        "TEST": {"NAME": "test.sqlite3"},
    }
DATABASES = {"default": database}
INSTALLED_APPS = ["postrider.django", "django.contrib.contenttypes"]  # without any model, a flush sends no signal
globals().update(json.loads(os.environ.get("MORE", "{}")))
