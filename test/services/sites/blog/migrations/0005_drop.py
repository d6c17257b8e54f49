from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("blog", "0004_remove")]
    operations = [
        migrations.DeleteModel("Note"),
    ]
