from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("blog", "0003_alter")]
    operations = [
        migrations.RemoveField("Post", "legacy"),
    ]
