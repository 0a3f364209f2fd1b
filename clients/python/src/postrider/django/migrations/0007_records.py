from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 20, "mysql": 4, "sqlite": 10}
    dependencies = [("postrider", "0006_wake")]
