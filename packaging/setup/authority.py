"""The CAs of a cluster. docs/security.md has the rules that their certificates follow."""
import datetime
import ipaddress
from collections.abc import Iterable
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from managed_files import SetupError, require, write_file

CA_DAYS, CERTIFICATE_DAYS = 3650, 365
CLOCK_SKEW = datetime.timedelta(days=1)  # a new machine's clock may be in the wrong time zone
PEM = serialization.Encoding.PEM


def address_name(address: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(address))
    except ValueError:
        return x509.DNSName(address)


def role_name(role: str) -> x509.GeneralName:
    return x509.UniformResourceIdentifier(f"blixard:{role}")


def _create_key(path: Path) -> ec.EllipticCurvePrivateKey:
    key = ec.generate_private_key(ec.SECP256R1())
    write_file(path, key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    return key


def _read_key(path: Path) -> ec.EllipticCurvePrivateKey:
    try:
        key = serialization.load_pem_private_key(path.read_bytes(), password=None)
    except (TypeError, ValueError):
        key = None
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise SetupError(f"{path} is not an unencrypted EC key; restore it from your backup")
    return key


def _subject(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _draft(name: str, key: ec.EllipticCurvePrivateKey, days: int) -> x509.CertificateBuilder:
    now = datetime.datetime.now(datetime.timezone.utc)
    return (x509.CertificateBuilder().subject_name(_subject(name)).public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - CLOCK_SKEW).not_valid_after(now + datetime.timedelta(days=days))
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False))


def _read_alternative_names(path: Path) -> x509.SubjectAlternativeName | None:
    """Returns None if the certificate is missing or damaged, or has no such names."""
    try:
        extensions = x509.load_pem_x509_certificate(path.read_bytes()).extensions
        return extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except (FileNotFoundError, ValueError, x509.ExtensionNotFound):
        return None


def create_authority(stem: Path, name: str) -> None:
    key = _create_key(stem.with_suffix(".key"))
    usage = x509.KeyUsage(key_cert_sign=True, crl_sign=True, digital_signature=False, content_commitment=False,
                          key_encipherment=False, data_encipherment=False, key_agreement=False,
                          encipher_only=False, decipher_only=False)
    draft = (_draft(name, key, CA_DAYS).issuer_name(_subject(name)).add_extension(usage, critical=True)
             .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True))
    write_file(stem.with_suffix(".pem"), draft.sign(key, hashes.SHA256()).public_bytes(PEM))


class Authority:
    """The CA in STEM.pem and STEM.key. Further certificates in STEM.pem are only trusted, as during a rotation."""

    def __init__(self, stem: Path, *, renews: bool) -> None:
        certificate, key = stem.with_suffix(".pem"), stem.with_suffix(".key")
        for path in certificate, key:
            require(path.exists(), f"{path} is missing; restore it from your backup")
        self.pem = certificate.read_bytes().rstrip() + b"\n"  # callers concatenate these
        self._stem, self._renews, self._key = stem, renews, _read_key(key)
        try:
            self._certificate = x509.load_pem_x509_certificate(self.pem)
        except ValueError:
            raise SetupError(f"{certificate} is not a certificate; restore it from your backup") from None
        identify = x509.SubjectKeyIdentifier.from_public_key
        require(identify(self._certificate.public_key()) == identify(self._key.public_key()),
                f"{key} is not the key of the first certificate in {certificate}")

    def issue(self, stem: Path, name: str, alternative_name: x509.GeneralName, aliases: Iterable[str] = ()) -> None:
        """Writes STEM.key and STEM.pem if needed. A renewal keeps the key, so no reader sees a mismatched pair.

        A certificate inherits the alternative names of the one that it replaces, which may have been issued by hand.
        It always has the DNS names in `aliases`.
        """
        certificate, key = stem.with_suffix(".pem"), stem.with_suffix(".key")
        if key.exists() and certificate.exists() and not self._renews:
            return
        inherited = _read_alternative_names(certificate) or [alternative_name]
        names = x509.SubjectAlternativeName(dict.fromkeys([*inherited, *map(x509.DNSName, aliases)]))
        if not key.exists():
            certificate.unlink(missing_ok=True)
            _create_key(key)
        purposes = [ExtendedKeyUsageOID.CLIENT_AUTH]
        if not isinstance(alternative_name, x509.UniformResourceIdentifier):
            purposes.append(ExtendedKeyUsageOID.SERVER_AUTH)
        issuer = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        signed = (_draft(name, _read_key(key), CERTIFICATE_DAYS).issuer_name(self._certificate.subject)
                  .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
                  .add_extension(names, critical=False)
                  .add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
                  .add_extension(issuer, critical=False).sign(self._key, hashes.SHA256()))
        # A replaced certificate stays valid, and revoking it needs a copy.
        copy = self._stem.parent / "issued" / self._stem.name / f"{name}-{signed.serial_number:x}.pem"
        for path in copy, certificate:
            write_file(path, signed.public_bytes(PEM))
