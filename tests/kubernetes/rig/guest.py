"""The machine with the real kubelet, containerd and kube-proxy: a qemu guest, because they change cgroups and sysctls.

The processor is emulated, so it needs no KVM. Pods start about ten times more slowly than on a real machine.
"""

import json
import os
import pathlib
import re
import secrets
import shutil
import subprocess

from . import control_plane, images, programs

address = "10.200.0.2"
pods = "10.244.0.0/24"
# crun starts a container with a fraction of runc's instructions.
packages = ["containerd", "crun", "containernetworking-plugins", "iptables", "nftables", "iproute2", "kmod", "mount", "util-linux",
            "busybox-static", "dash"]
kernel_arguments = "console=ttyS0 quiet panic=1 mitigations=off apparmor=0 audit=0 nowatchdog tsc=reliable no_timer_check init_on_alloc=0 norandmaps"

containerd_settings = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "/share/cni"}
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {BinaryName = "crun"}}
"""
kubelet_settings = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"x509": {"clientCAFile": "/share/cert"}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"},
    "cgroupDriver": "cgroupfs", "clusterDNS": [control_plane.address], "clusterDomain": "cluster.local", "makeIPTablesUtilChains": False,
    "localStorageCapacityIsolation": False, "runtimeRequestTimeout": "10m"}
network_settings = {"cniVersion": "0.4.0", "name": "pods", "plugins": [
    {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True, "ipam": {"type": "host-local", "subnet": pods}}]}


def make(machine: pathlib.Path) -> None:
    """Makes kernel, initramfs and disk from Debian's packages, unless an earlier run has."""
    if (machine / "initrd").exists():
        return
    shutil.rmtree(machine, ignore_errors=True)
    root = machine / "root"
    programs.unpack_with_dependencies(packages, root)
    version = re.findall(r"Depends: linux-image-(\S+)", programs.output("apt-cache", "depends", "linux-image-cloud-amd64"))[0]
    programs.unpack_alone(f"linux-image-{version}", root)
    programs.run("depmod", "-b", root, version)
    shutil.copy(root / f"boot/vmlinuz-{version}", machine / "vmlinuz")
    shutil.copy(root / "bin/busybox", machine / "busybox")
    _furnish(root)
    programs.run("mke2fs", "-q", "-t", "ext4", "-d", root, machine / "disk", "8G")
    _make_initramfs(machine, version)
    shutil.rmtree(root)


def start(plane: control_plane.ControlPlane, machine: pathlib.Path, store: pathlib.Path) -> None:
    share = plane.folder / "share"
    (share / "cni").mkdir(parents=True)
    pause = images.around(plane.folder / "pause", "pause:1", machine / "busybox", Cmd=["sleep", "999999999"], User="65535:65535")
    for number, image in enumerate([pause, *map(images.Image, store.iterdir())]):
        image.write_archive(share / f"{number}.tar")
    for file in (plane.kubeconfig, plane.folder / "cert", pathlib.Path(__file__).with_name("guest-init")):
        shutil.copy(file, share)
    for name, text in {"containerd.toml": containerd_settings, "kubelet.json": json.dumps(kubelet_settings),
                       "cni/pods.conflist": json.dumps(network_settings), "volumes": str(control_plane.volumes_count)}.items():
        (share / name).write_text(text, encoding="ascii")
    programs.run("tar", "-cf", plane.folder / "share.tar", "-C", share, ".")
    control_plane.ip("tuntap add tap0 mode tap", f"address add {control_plane.address}/24 dev tap0", "link set tap0 up",
                     f"route add {pods} via {address}", f"route add {control_plane.services} via {address}")
    cores_count = max(1, min((os.cpu_count() or 1) // 2, 8))  # emulated cores that wait for each other waste the real ones
    plane.start("qemu", "qemu-system-x86_64", "-accel", "tcg,tb-size=1024", "-cpu", "qemu64,+sse4.2,+sse4.1,+ssse3,+popcnt,+rdrand",
                "-smp", str(cores_count), "-m", "8192", "-nodefaults", "-display", "none", "-no-reboot",
                "-kernel", machine / "vmlinuz", "-initrd", machine / "initrd", "-append", kernel_arguments,
                "-drive", f"file={machine}/disk,format=raw,if=virtio,snapshot=on", "-drive", "file=share.tar,format=raw,if=virtio,readonly=on",
                "-netdev", "tap,id=net,ifname=tap0,script=no,downscript=no", "-device", "virtio-net-pci,netdev=net,romfile=",
                "-serial", "file:logs/console")


def _furnish(root: pathlib.Path) -> None:
    for part in ("busybox", "proc", "sys", "dev", "run", "tmp", "var/log", "share"):
        (root / part).mkdir(parents=True, exist_ok=True)
    links = {"var/run": "../run"}
    links |= {f"busybox/{name}": "/bin/busybox" for name in programs.output(root / "bin/busybox", "--list").split()}
    links |= {f"usr/sbin/{family}tables{verb}": "xtables-nft-multi" for family in ("ip", "ip6") for verb in ("", "-save", "-restore")}
    for link, target in links.items():
        (root / link).unlink(missing_ok=True)
        (root / link).symlink_to(target)
    for program in ("kubelet", "kube-proxy"):
        shutil.copy(shutil.which(program) or program, root / "usr/bin")
    # All that differs between runs is on a second disk, so this one can be used again.
    files = {"init": "#!/bin/sh\n/busybox/tar -xf /dev/vdb -C /share && exec /bin/sh /share/guest-init", "etc/passwd": "root:x:0:0::/:/bin/sh",
             "etc/hosts": "127.0.0.1 localhost node1", "etc/resolv.conf": f"nameserver {control_plane.address}",
             "etc/machine-id": secrets.token_hex(16)}
    for name, text in files.items():
        (root / name).write_text(text + "\n", encoding="ascii")
    (root / "init").chmod(0o755)


def _make_initramfs(machine: pathlib.Path, version: str) -> None:
    """Debian's kernel has the drivers of the disk only as modules."""
    early = machine / "root/initramfs"
    for part in ("dev", "root"):
        (early / part).mkdir(parents=True)
    needed = programs.output("modprobe", "-d", machine / "root", "-S", version, "--show-depends", "-a", "virtio_pci", "virtio_blk", "ext4")
    modules = [pathlib.Path(path) for path in dict.fromkeys(re.findall(r"(?m)^insmod (\S+)", needed))]
    for file in (machine / "busybox", *modules):
        shutil.copy(file, early)
    steps = [*(f"insmod /{module.name}" for module in modules), "mount -t devtmpfs dev /dev", "mount -t ext4 /dev/vda /root",
             "mount --move /dev /root/dev"]
    script = ["#!/busybox sh", *(f"/busybox {step}" for step in steps), "exec /busybox switch_root /root /init\n"]
    (early / "init").write_text("\n".join(script), encoding="ascii")
    (early / "init").chmod(0o755)
    packed = subprocess.run(["cpio", "--quiet", "-o", "-H", "newc"], input="\n".join(os.listdir(early)).encode(), cwd=early,
                            stdout=subprocess.PIPE, check=True)
    (machine / "initrd").write_bytes(packed.stdout)
