from postrider.django._migration import Upgrade


class Migration(Upgrade):
    versions = {"postgresql": 14, "mysql": 3}
    dependencies = [("postrider", "0002_timers")]
