"""Real applications from their packages, each with one account. They know nothing of Starling."""

import os
import pwd
import re
import shutil
import subprocess
import sys

from gateways import Process, wait_until
from gateways.case import backend_port
from gateways.process import program
from harness import patience, request

from .proxies import section

user, password = "ann", "correct-horse-7"


class Application:
    row_name = None  # how its row in the table of docs/website.md begins
    form_path = None
    user_field = None
    password_field = "password"
    wrong_password_status = 200
    when_logged_in = None  # a CSS selector
    further_pages = ()

    def __init__(self, case, address):
        self.case, self.address, self.folder = case, address, case.directory / "application"
        self.folder.mkdir()
        self.environment = {"HOME": str(self.folder)}
        process = Process(self.prepare(), case.directory / "application.log", self.environment)
        case.addCleanup(process.close)

        def shows_its_form():
            process.check_running()
            return request(address, backend_port, self.form_path).status == 200

        wait_until("the application to start", shows_its_form, 120)

    def prepare(self):
        """Returns the command that serves the application."""
        raise NotImplementedError

    def run(self, *command):
        environment = os.environ | self.environment
        done = subprocess.run(
            command, cwd=self.folder, env=environment, capture_output=True, timeout=120 * patience(), check=False
        )
        assert done.returncode == 0, done


class Django(Application):
    row_name, form_path, user_field = "Django", "/admin/login/?next=/admin/", "username"
    when_logged_in = "#user-tools"
    further_pages = ("/admin/auth/user/", "/admin/auth/user/1/change/")

    def prepare(self):
        python = sys.executable
        self.run(python, "-m", "django", "startproject", "shop", ".")
        with (self.folder / "shop/settings.py").open("a", encoding="utf-8") as settings:
            print('ALLOWED_HOSTS = ["*"]', file=settings)
            # The default takes a third of a second for each guess.
            print('PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]', file=settings)
        manage = [python, str(self.folder / "manage.py")]
        self.environment["DJANGO_SUPERUSER_PASSWORD"] = password
        self.run(*manage, "migrate")
        self.run(*manage, "createsuperuser", "--noinput", "--username", user, "--email", "ann@shop.example")
        return [*manage, "runserver", "--noreload", f"{self.address}:{backend_port}"]


class Gitea(Application):
    row_name, form_path, user_field = "Gitea", "/user/login", "user_name"
    when_logged_in = ".dashboard"
    further_pages = ("/explore/repos", "/user/settings")

    def prepare(self):
        config = self.folder / "app.ini"
        config.write_text(
            f"[server]\nHTTP_ADDR = {self.address}\nHTTP_PORT = {backend_port}\nDISABLE_SSH = true\n"
            "OFFLINE_MODE = true\n[database]\nDB_TYPE = sqlite3\n[security]\nINSTALL_LOCK = true\n"
            "[cron.update_checker]\nENABLED = false\n",
            encoding="utf-8",
        )
        gitea = [*self.as_ordinary_user(config), "--work-path", str(self.folder), "--config", str(config)]
        self.run(*gitea, "migrate")
        account = ["--username", user, "--password", password, "--email", "ann@shop.example"]
        self.run(*gitea, "admin", "user", "create", *account, "--must-change-password=false")
        return [*gitea, "web"]

    def as_ordinary_user(self, config):
        """Gitea must not run as root. Another user may be unable to read the build folder, so it gets a copy."""
        if os.geteuid() != 0:
            return [program("gitea")]
        nobody = pwd.getpwnam("nobody")
        self.folder.parent.chmod(0o711)
        for path in (self.folder, config):
            os.chown(path, nobody.pw_uid, nobody.pw_gid)
        self.environment["USER"] = nobody.pw_name
        switch = ["setpriv", f"--reuid={nobody.pw_uid}", f"--regid={nobody.pw_gid}", "--clear-groups"]
        return [*switch, "--pdeathsig=keep", shutil.copy(program("gitea"), self.folder)]


class Radicale(Application):
    """Its delays are switched off as docs/basic-auth.md says. It logs each wait, so that no test has to measure times."""

    form_path = "/.web/"
    launcher = """
import runpy, sys, time
sleep = time.sleep
time.sleep = lambda seconds: (seconds > 0 and print("waits for", seconds, file=sys.stderr, flush=True), sleep(seconds))
runpy.run_module("radicale", run_name="__main__")
"""

    def waits(self):
        return re.findall(r"waits for (\S+)", (self.case.directory / "application.log").read_text(encoding="utf-8"))

    def prepare(self):
        (self.folder / "users").write_text(f"{user}:{password}\n", encoding="utf-8")
        settings = {
            "server-hosts": f"{self.address}:{backend_port}",
            "storage-filesystem-folder": self.folder / "collections",
            "auth-type": "htpasswd",
            "auth-htpasswd-filename": self.folder / "users",
            "auth-htpasswd-encryption": "plain",
        }
        advice = section("basic-auth", "1. Check the application").partition("In Radicale's `[auth]`")[2]
        delays = re.findall(r"`(\w+)`", advice.partition("\n\n")[0])
        config = self.folder / "config"
        config.write_text("[auth]\n" + "".join(f"{each} = 0\n" for each in delays), encoding="utf-8")
        flags = [f"--{name}={value}" for name, value in settings.items()]
        return [sys.executable, "-c", self.launcher, f"--config={config}", *flags]


class JupyterLab(Application):
    form_path = "/login?next=/lab"
    wrong_password_status = 401
    when_logged_in = ".jp-LauncherCard"

    def prepare(self):
        settings = {
            "ServerApp.ip": self.address,
            "ServerApp.port": backend_port,
            "ServerApp.root_dir": self.folder,
            "IdentityProvider.token": password,
            # These would ask servers on the Internet.
            "LabApp.news_url": None,
            "LabApp.check_for_updates_class": "jupyterlab.NeverCheckForUpdate",
            "LabApp.extension_manager": "readonly",
        }
        flags = [f"--{name}={value}" for name, value in settings.items()]
        return [sys.executable, "-m", "jupyterlab", "--no-browser", "--allow-root", *flags]
