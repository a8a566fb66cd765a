//! Copies to a folder, and fetches from it.

use super::*;

#[tokio::test]
async fn a_copy_follows_files_that_grow_or_are_replaced_and_never_counts_as_whole() {
    let [other, passphrase] = ["another one", "a passphrase"].map(str::to_owned);
    let dir = tempfile::tempdir().unwrap();
    let (folder, disk) = (Folder::new(&dir.path().join("shop")).unwrap(), dir.path().join("disk"));
    let [grows, replaced, whole] =
        ["finance/1", "erased.txt", "desk-log/whole"].map(|name| folder.restore_log().join(name));
    folder::write(&folder.certificates().join("ca.pem"), "ca").unwrap();
    folder::make_private(&disk).unwrap();
    for (file, content) in [(&grows, "a".repeat(300_000)), (&replaced, "b".repeat(300_000)), (&whole, "x".to_owned())] {
        folder::write(file, &content).unwrap();
    }
    for _ in 0..2 {
        let mut copy = Copy::open(&folder, ("disk", Place::Folder(disk.clone())), &passphrase).await.unwrap();
        copy.follow(&folder, true).await.unwrap();
        fs::OpenOptions::new().append(true).open(&grows).unwrap().write_all(&vec![b'c'; 250_000]).unwrap();
        folder::write(&replaced, "short").unwrap();
        copy.follow(&folder, true).await.unwrap();
    }
    let (back, prefix) = (dir.path().join("back"), policy::main_prefix(&folder).unwrap());
    let (place, secrets) = (Place::Folder(disk), [other, passphrase.clone()]);
    let opened = Fetched::Copy(Some(passphrase));
    assert_eq!(fetch(&place, &prefix, &secrets, false, &back).await.unwrap(), opened);
    let fetched = |file: &Path| fs::read(back.join(file.strip_prefix(folder.root()).unwrap())).ok();
    assert!([&grows, &replaced].iter().all(|file| fetched(file) == fs::read(file).ok()));
    assert_eq!(fetched(&whole), None);
    let old = dir.path().join("old");
    assert_eq!(fetch(&place, &prefix, &secrets[..1], false, &old).await.unwrap(), Fetched::Sealed);
    assert_eq!(fetch(&place, &prefix, &[], true, &old).await.unwrap(), Fetched::Nothing);

    // The plain copy from before an upgrade never hides the sealed one.
    let generation = fs::read_to_string(folder.restore_log().join(PROGRESS).join("generation")).unwrap();
    for (name, content) in [("restore-log/erased.txt/00000000", "of an earlier release"), (COMPLETE, "")] {
        place.put(&format!("{prefix}log/{generation}-plain/{name}"), content.into()).await.unwrap();
    }
    assert_eq!(fetch(&place, &prefix, &secrets[1..], false, &dir.path().join("new")).await.unwrap(), opened);
    assert_eq!(fetch(&place, &prefix, &[], false, &old).await.unwrap(), Fetched::Sealed);
    assert_eq!(fetch(&place, &prefix, &[], true, &old).await.unwrap(), Fetched::Copy(None));
    assert_eq!(fs::read_to_string(old.join("restore-log/erased.txt")).unwrap(), "of an earlier release");
}

#[tokio::test]
async fn a_large_file_holds_up_no_other_and_the_one_that_it_replaces_stays_until_it_is_complete() {
    let dir = tempfile::tempdir().unwrap();
    let (folder, disk) = (Folder::new(&dir.path().join("shop")).unwrap(), dir.path().join("disk"));
    let names = ["1.base", "2.base", "2.rounds"].map(|name| format!("{RESTORE_LOG}/{PAGES}/{name}"));
    let [old, large, small] = names.each_ref().map(|name| folder.root().join(name));
    folder::write(&folder.certificates().join("ca.pem"), "ca").unwrap();
    folder::make_private(&disk).unwrap();
    folder::write(&old, "old").unwrap();
    let (secrets, prefix) = (["a passphrase".to_owned()], policy::main_prefix(&folder).unwrap());
    let mut copy = Copy::open(&folder, ("disk", Place::Folder(disk)), &secrets[0]).await.unwrap();
    assert!(copy.follow(&folder, true).await.unwrap() == Pass::Done);

    let in_a_pass = AT_ONCE as u64 * BLOCK;
    fs::remove_file(old).unwrap();
    File::create(large).unwrap().set_len(in_a_pass + 1).unwrap();
    folder::write(&small, "new").unwrap();
    folder::write(&small.with_extension(FIRST), "").unwrap();
    for (pass, lengths) in
        [(Pass::Behind, [Some(3), Some(in_a_pass), Some(3)]), (Pass::Done, [None, Some(in_a_pass + 1), Some(3)])]
    {
        assert!(copy.follow(&folder, true).await.unwrap() == pass);
        let back = tempfile::tempdir().unwrap();
        fetch(&copy.place, &prefix, &secrets, false, back.path()).await.unwrap();
        assert_eq!(names.each_ref().map(|name| back.path().join(name).metadata().ok().map(|file| file.len())), lengths);
    }
}

#[tokio::test]
async fn the_coordinator_is_never_ahead_of_a_site_nor_the_desk_of_the_coordinator() {
    let dir = tempfile::tempdir().unwrap();
    let (folder, disk) = (Folder::new(&dir.path().join("shop")).unwrap(), dir.path().join("disk"));
    let names = ["node-york", "coordinator-1", PAGES].map(|name| format!("{RESTORE_LOG}/{name}/1"));
    let in_a_pass = AT_ONCE as u64 * BLOCK;
    folder::write(&folder.certificates().join("ca.pem"), "ca").unwrap();
    folder::make_private(&disk).unwrap();
    for (name, length) in names.iter().zip([in_a_pass + 1, in_a_pass + 1, 1]) {
        folder::write(&folder.root().join(name), &"a".repeat(usize::try_from(length).unwrap())).unwrap();
    }
    let mut copy = Copy::open(&folder, ("disk", Place::Folder(disk)), "a passphrase").await.unwrap();
    for lengths in [[in_a_pass, 0, 0], [in_a_pass + 1, in_a_pass, 0], [in_a_pass + 1, in_a_pass + 1, 1]] {
        copy.follow(&folder, true).await.unwrap();
        assert_eq!(names.each_ref().map(|name| copy.sent_bytes(name)), lengths);
    }
}

#[tokio::test]
async fn a_file_that_grows_slowly_is_sent_less_than_four_times() {
    let dir = tempfile::tempdir().unwrap();
    let (folder, disk) = (Folder::new(&dir.path().join("shop")).unwrap(), dir.path().join("disk"));
    let (file, secrets) = (folder.restore_log().join("finance/1"), ["a passphrase".to_owned()]);
    folder::write(&folder.certificates().join("ca.pem"), "ca").unwrap();
    folder::write(&file, "").unwrap();
    folder::make_private(&disk).unwrap();
    let mut copy = Copy::open(&folder, ("disk", Place::Folder(disk.clone())), &secrets[0]).await.unwrap();
    let mut versions = std::collections::BTreeSet::new();
    for pass in 0..60 {
        fs::OpenOptions::new().append(true).open(&file).unwrap().write_all(&[pass; 5_000]).unwrap();
        copy.follow(&folder, true).await.unwrap();
        versions.extend(copy.place.list("").await.unwrap().iter().map(|name| fs::read(disk.join(name)).unwrap()));
    }
    assert!(versions.iter().map(Vec::len).sum::<usize>() < 4 * 60 * 5_000);
    let back = dir.path().join("back");
    fetch(&copy.place, &policy::main_prefix(&folder).unwrap(), &secrets, false, &back).await.unwrap();
    assert!(fs::read(back.join("restore-log/finance/1")).unwrap() == fs::read(file).unwrap());
}
