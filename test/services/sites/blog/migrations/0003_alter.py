from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("blog", "0002_add")]
    operations = [
        migrations.AlterField("Post", "title", models.CharField(max_length=200, unique=True)),
        migrations.AlterField("Post", "body", models.TextField(default="empty")),
    ]
