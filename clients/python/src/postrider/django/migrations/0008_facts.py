from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 23, "mysql": 6, "sqlite": 12}
    dependencies = [("postrider", "0007_records")]
