from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 11, "mysql": 2}
