from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 18, "mysql": 3, "sqlite": 9}
    dependencies = [("postrider", "0006_wake")]
