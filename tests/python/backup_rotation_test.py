"""Several clusters save their backups into one folder."""
import tempfile
from pathlib import Path

from cluster import ClusterTest


class BackupRotationTest(ClusterTest):
    def test_keep_prunes_only_the_backups_of_its_cluster(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for cluster in range(1, 3):  # without agents, they have no owner ID
            self.start(1)
            for day in range(1, 5):
                self.ctl(f"backup save --folder {folder} --keep 3")
                newest = max(folder.iterdir())
                newest.rename(folder / f"blixard-20200{cluster}0{day}T000000Z{newest.name.partition('Z')[2]}")
        self.assertEqual(sorted(each.name[12:16] for each in folder.iterdir()),
                         ["0102", "0103", "0104", "0202", "0203", "0204"])
