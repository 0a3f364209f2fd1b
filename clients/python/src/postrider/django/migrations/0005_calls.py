from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 16, "mysql": 3, "sqlite": 9}
    dependencies = [("postrider", "0004_partitions")]
