"""Tells a call that does not fit its task from a TypeError inside the task."""

import inspect
import traceback
from typing import Any


def were_refused(result: Any, error: TypeError) -> bool:
    """Whether the task's function has not started, because the arguments do not fit it or its outermost decorator.

    This cannot be known before the call, because a decorator may supply or remove arguments.
    """
    function = result.task.func
    code = getattr(inspect.unwrap(function), "__code__", None)
    if any(frame.f_code is code for frame, _ in traceback.walk_tb(error.__traceback__)):
        return False
    context = [None] if result.task.takes_context else []
    try:
        for signature in inspect.signature(function), inspect.signature(function, follow_wrapped=False):
            signature.bind(*context, *result.args, **result.kwargs)
    except TypeError:
        return True
    return False
