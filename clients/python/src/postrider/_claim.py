"""Whether a worker records its messages with PostgreSQL's function `inbox_claim`.

An older schema lacks the function, and an older script for the roles revokes it.
"""

from ._drivers import Driver
from ._sql import Statement

_QUESTION = """SELECT coalesce(has_function_privilege(
    to_regprocedure(quote_ident({json}->>0) || '.inbox_claim(text, uuid[])'), 'EXECUTE'), false)::text"""


class ClaimFunction:
    """Asks in a worker's first transaction, which the question cannot fail."""

    def __init__(self, schema: str) -> None:
        self._question = Statement(_QUESTION, schema, [schema], lambda _: "false", lambda _: "false")
        self._answer: str | None = None

    def is_usable(self, driver: Driver) -> bool:
        self._answer = self._answer or driver.run(self._question)
        return self._answer == "true"

    async def is_usable_async(self, driver: Driver) -> bool:
        self._answer = self._answer or await driver.run(self._question)
        return self._answer == "true"

    def ask_again(self) -> None:
        self._answer = None
