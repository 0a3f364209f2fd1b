"""What the package imports, and what `import postrider` does to SQLAlchemy."""

import ast
import subprocess
import sys
import unittest
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import postrider

# Both statements on the second bind come before the first call of the package.
SECOND_BIND = """
import os, json, sqlalchemy
url = sqlalchemy.make_url(json.loads(os.environ["URLS"])["writer"]).set(drivername="postgresql+psycopg")
first, second = sqlalchemy.create_engine(url), sqlalchemy.create_engine("sqlite://")
prices = sqlalchemy.Table("prices", sqlalchemy.MetaData(), sqlalchemy.Column("id", sqlalchemy.Integer))
prices.create(second)
for statement in prices.select(), prices.insert():
    with first.connect() as outer, outer.begin() as never_committed:
        with sqlalchemy.orm.Session(outer, binds={prices: second}) as session:
            session.execute(statement)
            postrider.enqueue(session, postrider.Message("never", ""))
            try:
                session.commit()
                print("committed")
            except RuntimeError:
                print("refused")
                session.rollback()
        never_committed.rollback()
"""

# Prints what a transaction has added to its session and its connection.
OUTSIDE = """
with sqlalchemy.orm.Session(sqlalchemy.create_engine("sqlite://")) as session, session.begin():
    events = session.connection().dispatch
    print(session.info, len(events.after_cursor_execute), len(events.commit))
"""


def run(program):
    """Return the words that the program prints in a new interpreter."""
    return subprocess.check_output([sys.executable, "-W", "error::ImportWarning", "-c", program], text=True).split()


class Import(unittest.TestCase):
    def test_no_driver_or_orm_is_imported(self):
        modules = run("import sys, postrider, postrider.aio, postrider.testing; print(*sys.modules)")
        self.assertEqual({"sqlalchemy", "django", "psycopg", "psycopg2", "asyncpg", "pydantic"} & set(modules), set())

    def test_an_enqueue_does_not_look_for_opentelemetry(self):
        program = "import sys, postrider._message as m; m.trace_headers(); print(*sys.modules)"
        self.assertNotIn("opentelemetry", run(program))

    def test_a_session_outside_a_handler_is_left_alone(self):
        self.assertEqual(run("import sqlalchemy.orm, postrider, postrider.aio" + OUTSIDE), ["{}", "0", "0"])

    def test_sessions_are_watched_in_either_order(self):
        for imports in [
            "import sqlalchemy.orm, postrider",
            "import postrider, importlib.util; importlib.util.find_spec('sqlalchemy.orm'); import sqlalchemy.orm",
        ]:
            with self.subTest(imports):
                self.assertEqual(run(imports + SECOND_BIND), ["committed", "refused"])


def import_graph():
    """Return what each module imports from the package, also in functions and under TYPE_CHECKING."""
    root, files = Path(postrider.__file__).parent, {}
    for file in root.rglob("*.py"):
        name = ".".join(file.relative_to(root.parent).with_suffix("").parts)
        files[name.removesuffix(".__init__")] = file
    graph = {name: set() for name in files}
    for name, file in files.items():
        package = ".".join(file.parent.relative_to(root.parent).parts)
        for node in ast.walk(ast.parse(file.read_bytes())):
            if isinstance(node, ast.Import):
                graph[name].update(alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                source = resolve_name("." * node.level + (node.module or ""), package)
                members = (f"{source}.{alias.name}" for alias in node.names)
                graph[name].update(member if member in files else source for member in members)
    return {name: imported & files.keys() for name, imported in graph.items()}


class Layers(unittest.TestCase):
    def test_imports_form_no_circle(self):
        TopologicalSorter(import_graph()).prepare()  # raises CycleError, which names the modules

    def test_the_core_does_not_import_the_django_app(self):
        graph = import_graph()
        app = {name for name in graph if name.startswith("postrider.django")}
        self.assertIn("postrider._sync", graph["postrider.django.apps"])
        self.assertEqual([name for name in graph.keys() - app if graph[name] & app], [])
