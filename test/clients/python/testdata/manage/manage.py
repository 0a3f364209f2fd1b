"""The command line of a small Django project."""

import os
import sys

from django.core.management import execute_from_command_line

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop")
execute_from_command_line(sys.argv)
