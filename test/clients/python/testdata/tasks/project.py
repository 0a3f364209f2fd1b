"""The settings of a project with an app and tasks. It adds to testdata/manage."""

from shop import DATABASES

DATABASES["other"] = DATABASES["default"] | {"TEST": {"MIRROR": "default"}}
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
INSTALLED_APPS = ["postrider.django", "store"]
TASKS = {
    "default": {
        "BACKEND": "postrider.django.TaskBackend",
        "QUEUES": ["default", "mail"],
        "OPTIONS": {"max_attempts": 3, "retry_initial": 0.001},
    },
}
