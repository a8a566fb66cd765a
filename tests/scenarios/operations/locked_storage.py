"""Sends backups to MinIO, into a bucket with versioning and one with object lock, and restores from there by the recovery key alone.

    python3 -m tests.scenarios.operations.locked_storage --program target/debug/stockmesh --minio PROGRAM
"""

import argparse
import base64
import hashlib
import hmac
import http.client
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from tests.doubles.desk_doubles import HOST, fetch
from tests.support.launcher import run
from tests.support.ports import reserved_port
from tests.support.sample_business import Office, eventually, expect, sample

ACCESS_KEY, SECRET_KEY = "backup-key", "the-secret-of-the-key"
LOCK = "<ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule>"
# More than a listing or a deletion takes at once.
REWRITES = 1_100


@dataclass
class Bucket:
    port: int
    name: str

    def call(self, verb: str, key: str = "", query: str = "", body: str = "", more: dict[str, str] | None = None) -> str:
        now, path = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), f"/{self.name}/{key}"
        digest, md5 = hashlib.sha256(body.encode()).hexdigest(), base64.b64encode(hashlib.md5(body.encode()).digest()).decode()
        headers = {"content-md5": md5, "host": f"{HOST}:{self.port}", "x-amz-content-sha256": digest, "x-amz-date": now} | (more or {})
        names, scope = sorted(headers), f"{now[:8]}/us-east-1/s3/aws4_request"
        request = "\n".join([verb, path, query, *(f"{name}:{headers[name]}" for name in names), "", ";".join(names), digest])
        signature = f"AWS4{SECRET_KEY}".encode()
        for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope},SignedHeaders={';'.join(names)},Signature={signature.hex()}"
        with closing(http.client.HTTPConnection(HOST, self.port, timeout=60)) as connection:
            connection.request(verb, f"{path}?{query}", body, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        expect(answer.status == 200, f"{verb} {path}: {text}")
        return text

    def versions(self, key: str) -> list[str]:
        """`Version` or `DeleteMarker` for each state of an object."""
        return sorted(re.findall(r"<(Version|DeleteMarker)>", self.call("GET", query=f"prefix={key}&versions=")))

    def gets_backups(self, office: Office) -> str:
        url = f"http://{HOST}:{self.port}/{self.name}"
        eventually("an earlier backup", lambda: office.backups()["running"])
        office.call("/v1/BusinessBackupService/SetBackupStorage", {"storage": {"url": url, "access_key": ACCESS_KEY, "secret_key": SECRET_KEY}})
        eventually("the first backup", lambda: office.backups()["running"])
        status = office.backups()
        expect(status["stored_time_ms"] and not status["failure"], f"{status}")
        return url


@contextmanager
def minio(program: Path, folder: Path) -> Iterator[int]:
    port, keys = reserved_port(), {"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"}
    command = [str(program), "server", "--quiet", "--address", f"{HOST}:{port}", "--certs-dir", str(folder / "certs"), str(folder / "objects")]
    server = subprocess.Popen(command, env=os.environ | keys)
    try:
        eventually("MinIO", lambda: server.poll() is None and fetch(port, "GET", "/minio/health/cluster")[0] != 200)
        yield port
    finally:
        server.kill()
        server.wait()


def old_versions_go(bucket: Bucket, office: Office, earlier: list[str]) -> None:
    bucket.call("PUT")
    bucket.call("PUT", query="versioning=", body="<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
    for name in earlier + [earlier[-1]] * REWRITES:
        bucket.call("PUT", name, body="of an earlier release")
    bucket.gets_backups(office)
    left = [bucket.versions(name) for name in earlier]
    expect(left == [[], [], ["Version"], ["Version"]], f"the bucket keeps {left}")
    print("ok: with versioning, expired backups and replaced versions go", flush=True)


def locked_versions_wait(bucket: Bucket, office: Office, earlier: list[str]) -> str:
    bucket.call("PUT", more={"x-amz-bucket-object-lock-enabled": "true"})
    bucket.call("PUT", query="object-lock=", body=f"<ObjectLockConfiguration>{LOCK}</ObjectLockConfiguration>")
    soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 30))
    bucket.call("PUT", earlier[0], body="locked briefly", more={"x-amz-object-lock-mode": "COMPLIANCE", "x-amz-object-lock-retain-until-date": soon})
    for name in earlier[1:]:
        bucket.call("PUT", name, body="locked for a day")
    url = bucket.gets_backups(office)
    for _ in range(2):
        expect("they are locked" in (said := office.shop.run("backup")), said)
    eventually("a version whose lock has ended", lambda: office.shop.run("backup") and bucket.versions(earlier[0]))
    expect(bucket.versions(earlier[1]) == ["DeleteMarker", "Version"], "a locked version has lost its marker")
    expect(bucket.versions(earlier[-1]) == ["Version"], "the last backup before the key has expired, and nobody has typed the key back")
    print("ok: with object lock, backups succeed, and versions go once their lock ends", flush=True)
    return url


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=Path, required=True)
    parser.add_argument("--minio", type=Path, required=True)
    arguments = parser.parse_args()
    work = Path(tempfile.mkdtemp(prefix="stockmesh-locked-"))
    print(f"After a failure, folders and logs stay in {work}", flush=True)
    with minio(arguments.minio, work) as port:
        with sample(arguments.program.resolve(), work / "shop") as shop:
            office = Office(shop)
            (shop.folder / "settings/backup.toml").write_text("keep_days = 1\nnightly = false\n")
            prefix = Path(office.back_up_now()["good_file"]).name.partition("-main-")[0]
            earlier = [f"{prefix}-main-2020010{day}-030000.backup" for day in range(1, 5)]
            old_versions_go(Bucket(port, "versioned"), office, earlier)
            url = locked_versions_wait(Bucket(port, "locked"), office, earlier)
            key, now_ms = office.keep_recovery_key(), time.time() * 1000
            eventually("the copy of the log", lambda: (status := office.backups())["log_copied_time_ms"] < now_ms and status)
        shutil.rmtree(shop.folder)
        elsewhere = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "XDG_STATE_HOME": str(work / "other-machine")}
        said = run([str(shop.program), "restore", url, "--yes", "--data", str(shop.folder)], elsewhere | {"STOCKMESH_PASSPHRASE": key})
        expect("A copy of the restore log is applied" in said and "Orders, stock and books agree" in said, said)
        expect("not confirmed" not in (said := shop.run("status", succeeds=False)), said)
        expect((shop.folder / "recovery/key").read_text() == f"{key}\n", "the restored business has another key")
        print("ok: another machine restores from the locked bucket by the recovery key", flush=True)
    shutil.rmtree(work)


if __name__ == "__main__":
    main()
