from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 21, "mysql": 5, "sqlite": 11}
    dependencies = [("postrider", "0006_wake")]
