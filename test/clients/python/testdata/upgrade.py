"""Upgrades each database in URLS in the way that its name says. upgrade_test.go checks the result."""

from contextlib import nullcontext

import drivers


def upgrade(way: str) -> None:
    kind, _, place = way.partition(" in a ")
    driver = getattr(drivers, kind)(way)
    with getattr(driver.tx, place)() if place else nullcontext():
        driver.migrate(driver.tx)
    driver.disconnect()


for name in drivers.URLS.keys() - {"writer"}:
    upgrade(name)
