"""The package, the image and durability in a virtual machine, behind `Scripts/campaign host`."""
