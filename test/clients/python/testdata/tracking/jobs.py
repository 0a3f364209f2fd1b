"""Django's tasks, which fail like the handlers of calls.py."""

from calls import prepare, tag
from django_tasks import task


@task
def plain():
    tag("tasks.default", "OSError")
    raise OSError


@task
async def awaited():
    tag("tasks.default", "LookupError")
    raise LookupError


def enqueue():
    prepare()
    plain.enqueue()
    awaited.enqueue()
