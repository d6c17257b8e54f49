from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("blog", "0001_initial")]
    operations = [
        migrations.AddField("Post", "status", models.CharField(max_length=9, default="draft")),
    ]
